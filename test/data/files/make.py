"""Writes the files beside it with the tools that people use: python3 make.py (NumPy, Pillow, pandas, PyArrow and openpyxl)."""
import gzip
import os
import sys

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
from PIL import Image

os.chdir(os.path.dirname(os.path.abspath(__file__)))

# A table: a quoted line break, a quoted separator, a missing number, a missing category, letters beyond ASCII.
people = pd.DataFrame({
    "age": [39, 50, None, 53, 28, 37],
    "job": ["clerk", "manager, retired", "cleaner", None, "Bäcker", 'the "boss"\nof all'],
    "hours": [40.5, 13, 40, 40, 40, 1e2],
    "income": ["low", "high", "low", "low", "high", "high"],
})
people.to_csv("people.csv", index=False)
people.to_csv("people-no-header.csv", index=False, header=False)
people.to_csv("people.tsv.gz", index=False, sep="\t", compression={"method": "gzip", "mtime": 1})
people.to_csv("people-german.csv", index=False, sep=";", decimal=",", encoding="utf-8-sig")
table = pa.table({name: people[name].astype(object).where(people[name].notna(), None).tolist() for name in people})
for compression in ["snappy", "zstd", "gzip", "none"]:
    pq.write_table(table, f"people-{compression}.parquet", compression=compression, row_group_size=4)
people.to_excel("people.xlsx", index=False)
people.to_json("people.jsonl", orient="records", lines=True)
with pd.ExcelWriter("people-report.xlsx") as book:
    pd.DataFrame({"column": ["income"], "meaning": ["per year"]}).to_excel(book, sheet_name="About", index=False)
    people.assign(seen=pd.Timestamp("2024-01-31")).to_excel(book, sheet_name="Data", index=False, startrow=3, startcol=1)
    book.sheets["Data"]["A1"] = "People of 2024"
with pd.ExcelWriter("far-cell.xlsx") as book:
    people.to_excel(book, sheet_name="Data", index=False)
    book.sheets["Data"]["XFD1000000"] = "note"

# Parquet as pandas writes it: an index, truth values, a class None, and a list of int64.
pd.DataFrame({
    "row": [7, 3, 5], "smoker": [True, False, True], "grade": ["None", "Mild", "None"], "visits": [[1, 2], [3], []],
}).set_index("row").to_parquet("grades.parquet")

# Arrays: every order, byte order, version and type of number.
grid = np.arange(6).reshape(2, 3)
for name, dtype in {
    "u1": "|u1", "i1": "|i1", "u2": "<u2", "i2-big": ">i2", "u4": "<u4", "i4": "<i4", "i8": "<i8", "u8-big": ">u8",
    "f2": "<f2", "f4": "<f4", "f4-big": ">f4", "f8": "<f8", "f8-big": ">f8", "bool": "|b1",
}.items():
    np.save(f"grid-{name}.npy", grid.astype(dtype))
np.save("grid-fortran.npy", np.asfortranarray(grid.astype("<f4")))
np.save("number.npy", np.float64(7.5))
np.save("cube-fortran.npy", np.asfortranarray(np.arange(24, dtype="<i4").reshape(2, 3, 4)))
for version in [(1, 0), (2, 0), (3, 0)]:
    with open(f"grid-version{version[0]}.npy", "wb") as file:
        np.lib.format.write_array(file, grid.astype("<f4"), version=version)
np.save("objects.npy", np.array([{}, 1], dtype=object))
np.savez("pairs.npz", x=grid.astype("<f4"), label=np.array([1, 0]))
rows = np.arange(9, dtype="<f4").reshape(3, 3)
np.savez("unnamed-inputs.npz", grid.astype("<f4"))
np.savez("unnamed-labels.npz", np.array([1, 0]))
np.savez("parts.npz", x_train=rows[:2], x_test=rows[2:])
np.savez_compressed("pairs-compressed.npz", x=np.asfortranarray(grid.astype(">f8")), label=np.array(["cat", "dog"]))

# Pictures: two classes, PNG and JPEG, grey, colour, with transparency and with a palette.
for folder, colour in {"red": (255, 0, 0), "blue": (0, 0, 255)}.items():
    os.makedirs(f"pictures/{folder}", exist_ok=True)
    Image.new("RGB", (8, 6), colour).save(f"pictures/{folder}/a.png")
    Image.new("RGB", (16, 16), colour).save(f"pictures/{folder}/b.jpg", quality=95)
    Image.new("RGBA", (8, 8), (*colour, 255)).save(f"pictures/{folder}/c.png")
    Image.new("RGB", (8, 8), colour).convert("P").save(f"pictures/{folder}/d.png")
