"""What goes over a connection, for both of its ends. Nothing here does input or output.

- ``frames`` is the framing of the wire protocol, and ``messages`` its messages and its encoding of values.
- ``wire_results`` and ``http_values`` encode a result in pieces, and ``summary`` what follows its rows.
- ``answers`` turns a reply back into a result or an error.
"""
