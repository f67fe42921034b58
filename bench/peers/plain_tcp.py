"""One host of a plain TCP transfer. Arguments: the seconds to wait and then to count, and the addresses to read from.

Sends zeros to everybody who connects. Prints the Mbit/s that it has received and the milliseconds of a handshake.
"""

from __future__ import annotations

import socket
import sys
import time
from threading import Thread

PORT = 8000
ZEROS = bytes(2**18)
handshakes: list[float] = []
received: list[int] = []


def send(connection: socket.socket) -> None:
    while True:
        connection.sendall(ZEROS)


def serve(server: socket.socket) -> None:
    while True:
        Thread(target=send, args=(server.accept()[0],), daemon=True).start()


def receive(address: str) -> None:
    start = time.monotonic()
    connection = socket.create_connection((address, PORT))
    handshakes.append(time.monotonic() - start)
    while data := connection.recv(2**16, socket.MSG_WAITALL):
        received.append(len(data))


if __name__ == "__main__":
    Thread(target=serve, args=(socket.create_server(("", PORT)),), daemon=True).start()
    input("listening")
    seconds = float(sys.argv[1])
    for address in sys.argv[2:]:
        Thread(target=receive, args=(address,), daemon=True).start()
    time.sleep(seconds)
    received.clear()
    start = time.monotonic()
    time.sleep(seconds)
    input(f"{8e-6 * sum(received) / (time.monotonic() - start)} {1e3 * min(handshakes, default=0)}")
