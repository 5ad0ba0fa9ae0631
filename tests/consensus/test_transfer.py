"""The receiver's bookkeeping of a chunked transfer. tests/cluster/test_voter.py transfers real checkpoints."""

from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import InstallSnapshot, Snapshot
from memoradb.consensus.transfer import Ask, Download, Piece

OFFER = InstallSnapshot(1, 2, 1, Snapshot(9, 1, Configuration((1, 2, 3))))


def test_a_piece_that_was_not_asked_for_is_ignored() -> None:
    download = Download(OFFER, ["a"])
    for piece in (Piece(1, 2, "c", 0, b"abc", 7), Piece(1, 2, "a", 3, b"345", 10), Piece(3, 2, "a", 0)):
        assert not download.expects(piece)
    assert download.ask() == Ask(2, 1, "a", 0)


def test_parts_are_asked_for_piece_by_piece() -> None:
    download = Download(OFFER, ["a", "b"])
    assert not download.advance(Piece(1, 2, "a", 0, b"012", 4))
    assert download.ask() == Ask(2, 1, "a", 3)
    assert download.advance(Piece(1, 2, "a", 3, b"3", 4))
    assert download.ask() == Ask(2, 1, "b", 0)
    assert download.advance(Piece(1, 2, "b", 0, b"!", 1))
    assert download.is_whole
