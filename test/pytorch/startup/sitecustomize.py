"""Runs at the start of each Python of the tests.

A short script spends a third of its time on searching PyTorch's modules for garbage, while they load and at its exit.
"""

import atexit
import gc

gc.set_threshold(100_000)
atexit.register(gc.freeze)
