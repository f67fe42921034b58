"""A preloaded Python must hide no failure from the tests that use it."""

import subprocess
import sys

import pytest


@pytest.mark.parametrize("ending", ["pass", "sys.exit(3)", "os._exit(4)", "assert False"])
def test_a_script_starts_and_ends_as_in_a_new_python(preloaded, tmp_path, ending):
    facts = "__name__, sys.argv, sys.path[0], os.getcwd(), os.getenv('GIVEN'), os.getenv('HOME')"
    script = f"import atexit, os, sys; atexit.register(print, {facts}); {ending}"
    (tmp_path / "script.py").write_text(script)

    def outcome(*command):
        done = subprocess.run([*command, "word"], cwd=tmp_path, env={"GIVEN": "1"}, capture_output=True)
        return done.returncode, done.stdout, done.stderr.splitlines()[-1:]

    for arguments in (["script.py"], ["-c", script]):
        assert outcome(preloaded.python(), *arguments) == outcome(sys.executable, *arguments)


def test_scripts_draw_different_numbers(preloaded):
    script = "import numpy, random, torch; print(numpy.random.rand(), random.random(), torch.randint(2**62, ()))"
    first, second = (subprocess.check_output([preloaded.torch(), "-c", script]).split() for _ in range(2))
    assert len({*first, *second}) == 6


def test_a_script_ends_when_its_command_is_killed(preloaded):
    command = [preloaded.python(), "-c", "import signal; print(flush=True); signal.pause()"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline()
        process.kill()
        # The pipe closes when the script has ended.
        process.communicate(timeout=120)
