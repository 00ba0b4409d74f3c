// SPDX-License-Identifier: MPL-2.0
// Migrates three real Nomad agents with eleven tasks, one machine at a time, without restarting any task.

import { apart } from './takeover/apart.ts';
import { takeOver } from './takeover/cases.ts';

await apart({ file: import.meta.filename, name: 'a live Nomad is taken over' }, takeOver);
