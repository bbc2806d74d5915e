// SPDX-License-Identifier: Apache-2.0
//
// The web UI: README.md says what is where.
import {render} from 'preact';
import {Frame} from './frame';
import {start} from './live/live';

void start();
render(<Frame />, document.body);
