"""How the runs of scripts end, with real daemons."""

import json
import re
import sys

import pytest
from safetensors.numpy import load_file
from test_daemons import medoid

SCRIPT = """
import sys, time, medoid
model = {"w": [0.0]}
swarm = medoid.join(model)
while swarm.receive():
    model["w"][0] += 1
    if swarm.round == 3 and "leave" in sys.argv:
        break
    swarm.send()
    if swarm.round == 2 and "stop" in sys.argv:
        swarm.stop()
    if swarm.round == swarm.rounds and "last" in sys.argv:
        time.sleep(1)
        sys.exit()
swarm.leave()
print("final", model["w"][0])
"""


def up_alone(folder, script, *arguments, steps=4, flags=()):
    (folder / "train.py").write_text(script)
    medoid(folder, "init", "swarm.yaml", "--data=state", "--set=n=1", "--set=f=0", f"--set=training.steps={steps}")
    options = ["--swarm=swarm.yaml", "--data=state", "--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--threads=1"]
    done = medoid(folder, "up", *options, *flags, f"--trainer='{sys.executable}' train.py {' '.join(arguments)}")
    return done.returncode, done.stdout + done.stderr


@pytest.mark.parametrize("way", ["stop", "leave"])
def test_a_script_votes_for_the_end_and_gets_the_final_model(tmp_path, way):
    code, output = up_alone(tmp_path, SCRIPT, way)
    final = load_file(tmp_path / "state/model.safetensors")["w"][0]
    assert code == 0 and "asks for the end" in output and "MODEL_TRAINER" not in output, output
    assert f"final {final}" in output and (final == 2 if way == "leave" else final >= 2)


def test_a_script_that_exits_before_it_reads_the_final_model_is_started_for_it(tmp_path):
    code, output = up_alone(tmp_path, SCRIPT, "last")
    assert code == 0 and "final 4.0" in output and "MODEL_TRAINER_LEFT" not in output, output


def test_after_a_plain_break_the_last_round_is_evaluated_and_the_script_gets_it(tmp_path):
    script = SCRIPT.replace("swarm.leave()", "")
    script = script.replace("(model)", "(model, lambda: dict(loss=9 - model['w'][0], samples=1))")
    code, output = up_alone(tmp_path, script, "leave", flags=["--best=loss"])
    assert code == 0 and "final 2.0" in output and "MODEL_TRAINER" not in output, output
    assert re.search("^done .*loss 7", output, re.M) and re.search("^best .*loss 7$", output, re.M), output


def test_up_fails_if_the_code_after_the_loop_does(tmp_path):
    code, output = up_alone(tmp_path, SCRIPT + "open('/no/such/file')")
    assert code != 0 and "MODEL_TRAINER_BAD_END" in output and "FileNotFoundError" in output, output
    assert load_file(tmp_path / "state/model.safetensors")["w"][0] == 4


def test_a_script_that_loads_another_model_after_its_loop_gets_no_plain_done(tmp_path):
    code, output = up_alone(tmp_path, SCRIPT + "model['w'] = [2.0]")
    assert code == 0 and "MODEL_TRAINER_REPLACED" in output and "last round: it has changed w" in output, output
    assert re.search("^done .*BUT the script did not keep the swarm's model$", output, re.M)


# The first model has a seed, because medoid misses this script from about one random model in 300.
OWN_WAY = """
import sys, medoid, numpy
random = numpy.random.default_rng(medoid.member)
x, truth = random.normal(size=(64, 50)), random.normal(size=50)
model = {"w": numpy.random.default_rng(1000).normal(size=50)}
own = None
swarm = medoid.join(model, lambda: {"loss": numpy.square(model["w"] - truth).mean()})
while swarm.receive():
    if medoid.member == 2 and own is not None:
        model["w"][:] = own
    model["w"] -= 0.1 * x.T @ (x @ (model["w"] - truth)) / len(x)
    own = model["w"].copy()
    with open(f"{sys.argv[1]}/log-{medoid.member}", "a") as file:
        print(medoid.phase, file=file)
    swarm.send()
assert medoid.member == 2, "no room for the file"
"""


def test_a_rehearsal_names_a_member_that_trains_alone_and_runs_no_script_twice_unasked(tmp_path):
    (tmp_path / "train.py").write_text(OWN_WAY)
    medoid(tmp_path, "init", "swarm.yaml", "--set=n=2", "--set=f=0", "--set=training.steps=6")
    options = [f"--trainer='{sys.executable}' train.py '{tmp_path}'", "--no-page", "--report=report.json"]
    done = medoid(tmp_path, "rehearse", "--swarm=swarm.yaml", *options)
    assert done.returncode != 0 and "MODEL_TRAINER_BAD_END" in done.stderr and "diverged" not in done.stdout, done
    peers = json.loads((tmp_path / "report.json").read_text())["peers"]
    assert [[one["code"] for one in peer["warnings"]] for peer in peers] == [[], ["MODEL_TRAINER_IGNORES_MODEL"]]
    assert all((tmp_path / peer["modelPath"]).exists() for peer in peers)
    assert (tmp_path / "log-2").read_text() == "swarm\n" * 6 and "add --baseline" in done.stdout


def test_the_doctors_round_has_a_phase_of_its_own(tmp_path):
    notes = f"open('{tmp_path}/' + medoid.phase, 'w'); swarm.send()"
    (tmp_path / "train.py").write_text(SCRIPT.replace("swarm.send()", notes))
    medoid(tmp_path, "init", "swarm.yaml", "--script", "--set=n=1", "--set=f=0")
    options = ["--swarm=swarm.yaml", "--listen=/ip4/127.0.0.1/tcp/0", f"--trainer='{sys.executable}' train.py"]
    done = medoid(tmp_path, "doctor", *options)
    assert (tmp_path / "doctor").exists() and not (tmp_path / "swarm").exists(), done


SAVES = """
import medoid, pathlib
model = {"w": [0.0]}
measure = lambda: {"loss": 9 - model["w"][0], "samples": 1}
absolute = pathlib.Path("absolute").resolve()
with medoid.join(model, measure, validate=lambda: measure()) as swarm:
    while swarm.receive():
        model["w"][0] += 1
        pathlib.Path("in-loop").write_text(medoid.phase)
        absolute.write_text(medoid.phase)
        swarm.send()
        if swarm.round == 3:
            break
pathlib.Path("final").write_text(medoid.phase)
"""


def test_no_run_outside_the_swarm_loses_a_file_of_the_script(tmp_path):
    code, output = up_alone(tmp_path, SAVES)
    assert code == 0 and (tmp_path / "state/own.safetensors").exists() and "LEFT_COPY" not in output, output
    listen = "--listen=/ip4/127.0.0.1/tcp/0"
    done = medoid(tmp_path, "doctor", "--data=state", listen, f"--trainer='{sys.executable}' train.py")
    assert done.returncode == 0, done
    done = medoid(tmp_path, "doctor", "--swarm=swarm.yaml", "--data=state", listen)
    assert done.returncode == 0 and "Not tried" in done.stdout, done
    assert {(tmp_path / name).read_text() for name in ("absolute", "final", "in-loop")} == {"swarm"}


def test_a_run_alone_ends_before_it_overwrites_a_result_by_its_absolute_path(tmp_path):
    code, output = up_alone(tmp_path, SAVES.replace('Path("absolute")', f'Path("{tmp_path}/absolute")'))
    assert code == 0 and "no verdict" in output and "would overwrite" in output, output
    assert (tmp_path / "absolute").read_text() == "swarm"


ESCAPES = """
import medoid, pathlib
model = {"w": [0.0]}
measure = lambda: {"loss": 9 - model["w"][0], "samples": 1}
swarm = medoid.join(model, measure, validate=lambda: measure())
try:
    while swarm.receive():
        model["w"][0] += 1
        swarm.send()
        if medoid.phase == "alone":
            ESCAPE
finally:
    pathlib.Path("final").write_text(str(model["w"]))
"""


@pytest.mark.parametrize("escape", ["break", "raise OSError"])
def test_a_script_that_saves_after_leaving_its_run_alone_keeps_the_swarms_model(tmp_path, escape):
    code, output = up_alone(tmp_path, ESCAPES.replace("ESCAPE", escape))
    assert code == 0 and "no verdict" in output and (tmp_path / "final").read_text() == "[4.0]", output
