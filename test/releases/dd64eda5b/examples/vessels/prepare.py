"""Makes five sites from public sets of retinal pictures: python prepare.py SOURCE OUT. README.md describes SOURCE."""

from __future__ import annotations

import sys
from pathlib import Path

from PIL import Image

WIDTH = 256
#: The patterns of each site's pictures and masks. Sorted by name, they belong together.
SITES = {
    "drive": ("DRIVE/*/images/*", "DRIVE/*/1st_manual/*"),
    "stare": ("STARE/stare-images/*", "STARE/labels-ah/*"),
    "chase": ("CHASEDB1/images/*", "CHASEDB1/labels1/*"),
    "hrf": ("HRF-AV/*/images/*", "HRF-AV/*/1st_manual/*"),
    "les": ("LES-AV/*/images/*", "LES-AV/*/1st_manual/*"),
}


def convert(picture: Path, mask: Path, folder: Path) -> None:
    image = Image.open(picture)
    image.thumbnail((WIDTH, image.height))
    # Some sets mark vessels by 1 to 3, and others by 255.
    vessels = Image.open(mask).convert("L").point(lambda value: 255 * (value > 0))
    vessels = vessels.resize(image.size, Image.Resampling.BOX).point(lambda value: 255 * (value >= 128))
    for kind, result in (("images", image), ("masks", vessels)):
        (folder / kind).mkdir(parents=True, exist_ok=True)
        result.save(folder / kind / f"{picture.stem}.png")


if len(sys.argv) != 3:
    sys.exit(__doc__)
source, out = map(Path, sys.argv[1:])
for site, patterns in SITES.items():
    pictures, masks = (sorted(one for one in source.glob(each) if one.name[0] != ".") for each in patterns)
    if not pictures or len(pictures) != len(masks):
        sys.exit(f"{source} has {len(pictures)} files {patterns[0]} and {len(masks)} files {patterns[1]}.")
    for index, (picture, mask) in enumerate(zip(pictures, masks)):
        # A set without a split of its own is halved. Both eyes of a child in CHASE then stay on one side.
        is_test = {"test": True, "training": False}.get(picture.parents[1].name, index >= len(pictures) // 2)
        convert(picture, mask, out / site / ("test" if is_test else "train"))
