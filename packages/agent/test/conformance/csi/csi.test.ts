// SPDX-License-Identifier: MPL-2.0
// The suite against a small plugin, whose volumes move with their jobs.

import { csiSuite, smallPlugin } from './csi-suite.ts';

csiSuite(smallPlugin);
