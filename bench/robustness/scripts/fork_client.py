"""Runs a script in a process of fork_server.py: `python fork_client.py SOCKET SCRIPT [ARGUMENT]...`.

The script gets this process's output, directory and environment, and ends with it.
"""

import json
import os
import socket
import sys

with socket.socket(socket.AF_UNIX) as server:
    server.connect(sys.argv[1])
    socket.send_fds(server, [b"\0"], [0, 1, 2])
    request = {"arguments": sys.argv[2:], "directory": os.getcwd(), "environment": dict(os.environ)}
    server.sendall(json.dumps(request).encode() + b"\n")

    exit_code = server.recv(1)
    sys.exit(exit_code[0] if exit_code else "The script's process has died.")
