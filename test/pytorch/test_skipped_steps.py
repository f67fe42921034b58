"""A restarted scheduler reaches its round although the script skips steps of the optimiser."""

import itertools

import pytest
import torch
from torch import nn

pytestmark = pytest.mark.filterwarnings("ignore:Detected call")
STEPS = 10


@pytest.fixture
def positions(play):
    """Returns the scheduler's position after each of the rounds 21 to 23. The steps in `overflows` are skipped."""

    def run(overflows, has_scaler, is_named=True, skips_scheduler=False, restored=0):
        model, found, steps = nn.Linear(1, 1), [], itertools.count()
        optimizer = torch.optim.SGD(model.parameters(), 0.01)
        scheduler = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 28 * STEPS)
        scaler = torch.amp.GradScaler("cpu", enabled=has_scaler)

        def train():
            while scheduler.last_epoch < restored:
                scheduler.step()
            for step in itertools.islice(steps, STEPS):
                optimizer.zero_grad()
                scaler.scale(model.weight.sum() * (torch.inf if step in overflows else 1)).backward()
                if has_scaler or step not in overflows:
                    scaler.step(optimizer)
                    scaler.update()
                if not (skips_scheduler and step in overflows):
                    scheduler.step()
            found.append(scheduler.last_epoch)

        rounds = [{"kind": "train", "step": number} for number in (21, 22, 23)]
        play(model, *rounds, "end", train=train, schedules=[scheduler] if is_named else None)
        return found

    return run


@pytest.mark.parametrize("is_named", [True, False])
@pytest.mark.parametrize("overflows", [range(3), range(8), range(13), [10, 11]])
def test_steps_that_a_grad_scaler_skips_count(positions, overflows, is_named):
    assert positions(overflows, has_scaler=True, is_named=is_named) == [10, 220, 230]


@pytest.mark.parametrize("overflows, expected", [(range(3), [10, 220, 230]), ([10], [10, 219, 229])])
def test_steps_that_the_script_skips_are_not_multiplied_by_the_rounds(positions, overflows, expected):
    assert positions(overflows, has_scaler=False) == expected


def test_a_scheduler_that_skips_with_the_optimiser_is_right_after_a_whole_round(positions):
    assert positions(range(3), has_scaler=True, skips_scheduler=True)[-1] == 230


@pytest.mark.parametrize("restored", [10, 200])
def test_a_scheduler_that_the_script_restores_after_receive_is_not_moved_too_far(positions, restored):
    assert positions(range(3), has_scaler=True, restored=restored)[1:] == [220, 230]
