"""Build PDF and Word files."""

import io
import zipfile

import pypdf
from pypdf.generic import DecodedStreamObject, DictionaryObject, NameObject


def pdf(*texts, password=None):
    writer, out = pypdf.PdfWriter(), io.BytesIO()
    for text in texts:
        page, commands = writer.add_blank_page(300, 300), DecodedStreamObject()
        lines = text.replace("\n", ") Tj 0 -12 Td (")
        commands.set_data(f"BT /F 9 Tf 9 99 Td ({lines}) Tj ET".encode() if text else b"0 0 9 9 re f")
        page.replace_contents(commands.flate_encode())
        font = DictionaryObject({NameObject("/Subtype"): NameObject("/Type1")})
        fonts = DictionaryObject({NameObject("/F"): font})
        page[NameObject("/Resources")] = DictionaryObject({NameObject("/Font"): fonts})
    if password is not None:
        writer.encrypt(password, "owner", algorithm="AES-128")
    writer.write(out)
    return out.getvalue()


def word(body):
    out, space = io.BytesIO(), "http://schemas.openxmlformats.org/wordprocessingml/2006/main"
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("word/document.xml", f'<document xmlns="{space}"><body>{body}</body></document>')
    return out.getvalue()
