# SPDX-License-Identifier: Apache-2.0
"""Reads gtm/layers.txt, which says which folder may use which."""
import os
import pathlib

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "gtm" / "layers.txt"
FIRST_WING_OF_MODULES, FIRST_PROGRAM = "traffic", "gtmd"
ALLOWED = {}  # a layer → the layers that it may use
WHOLE = []  # the layers that take their subfolders along
MODULES = set()  # the layers of which others include only FOLDER/NAME.h


def read():
    brings, below, wing, in_modules = {}, set(), None, False
    for words in (line.partition("#")[0].split() for line in SOURCE.read_text().splitlines()):
        if words and words[0].startswith("["):
            wing = words[0].strip("[]")
            below = set().union(*(brings[name] for name in words[1:]))
            in_modules = wing == FIRST_WING_OF_MODULES or (in_modules and wing != FIRST_PROGRAM)
        elif words:
            folders = [word.removesuffix("/**") for word in words]
            WHOLE.extend(folder for folder in folders if folder not in words)
            MODULES.update(folders if in_modules else ())
            for folder in folders:
                ALLOWED[folder], brings[folder] = below, below | {folder}
            brings[wing] = below = below | set(folders)


def layer_of(path):
    """The layer of a file: its folder, or the one above that takes this folder along."""
    folder = os.path.dirname(path)
    return folder if folder in ALLOWED else next((top for top in WHOLE if folder.startswith(f"{top}/")), folder)


read()
