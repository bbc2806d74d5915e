#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Finds the conditional expressions that gcc 14.2 miscompiles. Write each of them as an if statement.

    check_conditionals.py FILE...      from the top of the tree; CC names another compiler than gcc

That compiler turns `flag ? y + z : y` into `y + flag * z` at every level of optimisation, and does the same with | and ^. So it
evaluates z although flag is false, even if z follows a null pointer, divides by zero or calls strlen(). This check learns the faulty
rules from two samples, and then reads in the compiler's own log where it applies them. A correct compiler has nothing to report.
"""
import concurrent.futures
import os
import re
import subprocess
import sys

SAMPLES = """int if_set(_Bool flag, int *z, int y) { return flag ? y + *z : y; }
int if_clear(unsigned bits, int *z, int y) { return (bits & 1) == 0 ? y : y ^ *z; }
"""
# In these functions z is a constant or a local variable. The number says how many such expressions each has.
HARMLESS = {"gtm_facts_update_pool": 1, "health_schedule_phase": 1}


def functions(path, flags=(), text=None):
    """Yields each function's name, the rules that the compiler has applied to it, and the resulting code."""
    log = subprocess.run([os.environ.get("CC", "gcc"), "-std=c11", "-O2", "-w", "-fsyntax-only", "-fdump-tree-original-folding=stdout",
                          *flags, "-x", "c", path], input=text, stdout=subprocess.PIPE, text=True, errors="replace", check=True).stdout
    parts = re.split(r"^;; Function (\S+)", log, flags=re.M)
    for before, name, code in zip(parts[::2], parts[1::2], parts[2::2]):
        yield name, re.findall(r"^Applying pattern (match\.pd:\d+)", before, re.M), code


def main(paths):
    faulty = {rules[-1] for _, rules, code in functions("-", text=SAMPLES) if "?" not in code}
    if not faulty:
        print("conditionals: this compiler does not have the fault")
        return 0
    flags = ["-I.", "-D_GNU_SOURCE", '-DGTM_VERSION=""', *subprocess.check_output(["pkg-config", "--cflags", "libpq", "cbc"], text=True).split(),
             "-idirafter", subprocess.check_output(["pg_config", "--includedir-server"], text=True).strip()]

    def check(path):
        return [f"{path}: in {name}(), gcc evaluates both arms of a ?: expression. Write it as an if statement."
                for name, rules, _ in functions(path, flags) if sum(rule in faulty for rule in rules) > HARMLESS.get(name, 0)]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        found = [line for lines in pool.map(check, paths) for line in lines]
    print(*found, f"conditionals: {len(paths)} files", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
