"""The checksums of the files that a script keeps in the state directory. src/util/checksums defines them.

A file without a checksum is one of an earlier release, and passes.
"""

from __future__ import annotations

import re
import zlib
from typing import Iterable

_BLANKS = re.compile(rb"[ \t]{32}")
#: A program that saves the JSON again writes no space after the brace, and so leaves no stale checksum.
_JSON_OPENING = b'{ "crc32": "'
#: The key of field 2047 with 32 bits. Readers of Protocol Buffers skip unknown fields.
_PROTOBUF_KEY = b"\xfd\x7f"


def blanks_of(parts: Iterable[bytes | memoryview]) -> bytes:
    """The CRC-32 as white space of JSON: a space for 0, and a tab for 1."""
    crc = 0
    for part in parts:
        crc = zlib.crc32(part, crc)
    return f"{crc:032b}".replace("0", " ").replace("1", "\t").encode()


def is_damaged_safetensors(file: bytes) -> bool:
    start = 8 + int.from_bytes(file[:8], "little")
    header = file[8:start].rstrip()[:-1]
    covered, blanks = header[:-32], header[-32:]
    return bool(_BLANKS.fullmatch(blanks)) and blanks != blanks_of([covered, memoryview(file)[start:]])


def _json_field(rest: bytes) -> bytes:
    return _JSON_OPENING + b'%08x",' % zlib.crc32(rest.rstrip())


def json_with_checksum(text: str) -> bytes:
    """Adds a first field `crc32` to the text of an object that has fields."""
    rest = text[1:].encode()
    return _json_field(rest) + rest


def is_damaged_json(file: bytes) -> bool:
    if file.startswith(_JSON_OPENING):
        return not file.startswith(_json_field(file.partition(b",")[2]))
    # 0.7.0 wrote the checksum as a first line.
    blanks, _, text = file.partition(b"\n")
    return bool(_BLANKS.fullmatch(blanks)) and blanks != blanks_of([text.rstrip()])


def protobuf_with_checksum(message: bytes) -> bytes:
    """An empty message stays empty, because a study takes any other file for a state."""
    return message and _PROTOBUF_KEY + zlib.crc32(message).to_bytes(4, "little") + message


def checked_protobuf(file: bytes) -> bytes:
    """Returns the message without its checksum. Raises ValueError if that is wrong."""
    if not file.startswith(_PROTOBUF_KEY):
        return file
    message = file[len(_PROTOBUF_KEY) + 4 :]
    if file != protobuf_with_checksum(message):
        raise ValueError("its content does not match its checksum")
    return message
