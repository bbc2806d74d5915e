# SPDX-License-Identifier: Apache-2.0
"""Bar charts as plain SVG, for `run --plots FOLDER`.

A chart has its own background, so it is readable on a light page and on a dark one. Its scale is linear and begins at zero.
"""
import collections
import html
import math
import re
import textwrap

# value: the bar's length. worst: the end of a line behind it. Either is infinite if rounds have failed. ours: drawn in colour.
Bar = collections.namedtuple("Bar", "label value worst ours", defaults=(None, False))

WIDTH, MARGIN, ROW, LINE, THICKNESS = 760, 16, 22, 18, 14
LETTER = 7.5  # a generous mean width, since the reader chooses the font
LABEL_LETTERS = 40
STYLE = """
text { font: 13px sans-serif; fill: #1f2328 } .head { font-weight: bold } .label { text-anchor: end }
.back { fill: #ffffff } .ours { fill: #0969da } .peer { fill: #818b98 } line { stroke: #1f2328 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .back { fill: #161b22 } .ours { fill: #4493f8 } line { stroke: #e6edf3 }
}
"""


def escaped(words):
    """XML has no way to write control characters."""
    return html.escape(re.sub(r"[\x00-\x1f]", " ", words))


def text(x, y, words, kind=""):
    return f'<text x="{x:.1f}" y="{y}" class="{kind}">{escaped(words)}</text>'


def numbers(bar):
    return [n for n in (bar.value, bar.worst) if n is not None]


def figure(bar, form):
    return " / ".join(form.format(n) if math.isfinite(n) else "failed" for n in numbers(bar))


def row(bar, form, left, y, scale):
    """y is the base line of the text."""
    label = bar.label if len(bar.label) <= LABEL_LETTERS else bar.label[:LABEL_LETTERS - 1] + "…"
    yield text(left - 8, y, label, "label")
    end, middle = left, y - 5
    if math.isfinite(bar.value):
        end += bar.value * scale
        yield (f'<rect x="{left:.1f}" y="{middle - THICKNESS // 2}" width="{end - left:.1f}" height="{THICKNESS}" '
               f'class="{"ours" if bar.ours else "peer"}"/>')
    if bar.worst is not None and bar.value < bar.worst < math.inf:
        start, end = end, left + bar.worst * scale
        yield f'<line x1="{start:.1f}" y1="{middle}" x2="{end:.1f}" y2="{middle}"/>'
        yield f'<line x1="{end:.1f}" y1="{middle - 4}" x2="{end:.1f}" y2="{middle + 4}"/>'
    yield text(end + 6, y, figure(bar, form))


def bars(title, groups, form, notes=()):
    """The SVG of {heading: [Bar]}, all on one scale. A heading may be empty. form writes a number, as "{:.2f} s" does."""
    every = [bar for group in groups.values() for bar in group]
    if not every or not all(n >= 0 for bar in every for n in numbers(bar)):
        raise ValueError(f"{title}: a chart needs bars, with numbers that are not negative")
    left = MARGIN + 8 + LETTER * min(LABEL_LETTERS, max(len(bar.label) for bar in every))
    right = WIDTH - MARGIN - 6 - LETTER * max(len(figure(bar, form)) for bar in every)
    scale = (right - left) / (max((n for bar in every for n in numbers(bar) if math.isfinite(n)), default=0) or 1)
    parts, y = [], MARGIN - 4

    def paragraph(words, kind=""):
        nonlocal y
        for line in textwrap.wrap(words, int((WIDTH - 2 * MARGIN) / LETTER)):
            y += LINE
            parts.append(text(MARGIN, y, line, kind))

    paragraph(title, "head")
    for heading, group in groups.items():
        y += 10
        paragraph(heading)
        for bar in group:
            y += ROW
            parts.extend(row(bar, form, left, y, scale))
    y += 10
    for note in notes:
        paragraph(note)
    height = y + MARGIN
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" role="img">',
                      f"<title>{escaped(title)}</title>", f"<style>{STYLE}</style>",
                      f'<rect width="{WIDTH}" height="{height}" rx="6" class="back"/>', *parts, "</svg>\n"])
