// SPDX-License-Identifier: Apache-2.0
//
// The web UI: README.md says what is where.
import {render} from 'preact';
import {Frame} from './frame.tsx';
import {start} from './live/live.ts';

void start();
render(<Frame />, document.body);
