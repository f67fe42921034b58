"""The checksums of the files that a script keeps in the state directory. docs/reference/FILES.md defines them.

A file without a checksum is one of an earlier release, and passes.
"""

from __future__ import annotations

import re
import zlib
from typing import Iterable

_BLANKS = re.compile(rb"[ \t]{32}")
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


def json_with_checksum(text: str) -> bytes:
    return blanks_of([text.encode()]) + b"\n" + text.encode()


def is_damaged_json(file: bytes) -> bool:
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
