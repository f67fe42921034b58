"""A plugin of pytest that runs tests on PyTorch's accelerator, and fails those whose model stays on the CPU."""

from __future__ import annotations

import importlib
from typing import Iterator

import left_out
import pytest
import torch
from medoid._gradients import _has_float64
from medoid._torch import TorchTensor


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--imitate", action="store_true", help="use an imitated device in place of a GPU")


def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("imitate"):
        importlib.import_module("fused_attention")
    if torch.__version__ < "2.7" or not torch.accelerator.is_available():
        raise pytest.UsageError(
            f"PyTorch {torch.__version__} finds no GPU, so no test has run. "
            "Set PYTHON to an interpreter with a build of PyTorch 2.7 or newer for your GPU, and check the driver."
        )
    # The tests compare with tolerances for float32.
    torch.backends.cudnn.allow_tf32 = False
    # The client's tests name no device, and some of them make their tensors on import.
    torch.set_default_device(torch.accelerator.current_accelerator())


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    reasons = dict(left_out.ON_ANY_DEVICE)
    if not _has_float64(torch.get_default_device()):
        reasons.update(left_out.WITHOUT_FLOAT64)
    if config.getoption("imitate"):
        reasons.update(left_out.ON_THE_IMITATION)
    unfit = [item for item in items if any(name in item.name for names in reasons.values() for name in names)]
    config.hook.pytest_deselected(items=unfit)
    items[:] = [item for item in items if item not in unfit]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    terminalreporter.line(f"PyTorch {torch.__version__} on the device {torch.accelerator.current_accelerator()}")


@pytest.fixture
def device() -> Iterator[torch.device | None]:
    """For a test that moves its tensors itself, as most scripts do. New tensors then begin on the CPU."""
    accelerator = torch.accelerator.current_accelerator()
    torch.set_default_device(None)
    yield accelerator
    torch.set_default_device(accelerator)


@pytest.fixture(autouse=True)
def model_devices(monkeypatch: pytest.MonkeyPatch) -> Iterator[set[str]]:
    """The types of device into which the client has loaded the swarm's model."""
    seen: set[str] = set()
    load = TorchTensor.load

    def noting_load(tensor: TorchTensor, memory: memoryview) -> None:
        seen.add(torch.device(tensor.device).type)
        load(tensor, memory)

    monkeypatch.setattr(TorchTensor, "load", noting_load)
    yield seen
    assert seen != {"cpu"}, "The model of this test stayed on the CPU."
