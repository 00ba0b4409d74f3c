// SPDX-License-Identifier: MPL-2.0
// Measures the calls to Vault from 10,000 tasks whose leases expire in the same minute.

import { vaultLoad } from './vault/vault-load.ts';

const tasks = 10_000;
const { start, usual, sealed, after } = await vaultLoad(tasks);
console.log(
  `calls a second at most, ${tasks} tasks that begin in one minute with leases of an hour: ${start} then, ${usual} later, ${sealed} while vault is sealed for half an hour, ${after} after that`,
);
