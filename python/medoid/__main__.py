"""`python -m medoid` runs the command `medoid`, also if pip's folder of scripts is not on the PATH."""

import importlib.metadata
import os
import sys

if __name__ == "__main__":
    try:
        launcher = importlib.import_module("medoid_daemon")
    except ModuleNotFoundError:
        sys.exit("This environment has only medoid's Python package. Install medoid's wheel to get the command.")
    # medoid prints commands to paste, which must name a program that a shell can run.
    programs = [file for file in importlib.metadata.files("medoid") or [] if file.name == "medoid"]
    sys.argv[0] = os.path.normpath(str(programs[0].locate())) if programs else "medoid"
    launcher.main()
