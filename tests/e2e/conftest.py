# SPDX-License-Identifier: Apache-2.0
"""Makes the modules of harness/ importable. No folder here may get an __init__.py: dns/ would then hide dnspython."""
import pathlib
import sys

sys.path[:0] = [str(folder) for folder in pathlib.Path(__file__).resolve().parent.iterdir() if folder.is_dir()]
