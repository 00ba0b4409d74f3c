// SPDX-License-Identifier: MPL-2.0
// Runs the CSI suite against a minimal plugin whose volumes move with their jobs.

import { csiSuite, smallPlugin } from './csi-suite.ts';

csiSuite(smallPlugin);
