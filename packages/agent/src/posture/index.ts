// SPDX-License-Identifier: MPL-2.0
// Weak places of a cluster: checks are functions of facts that others gather. Must not know where facts come from.

export * from './check.ts';
export { disableRawExec, someNames, vaultRoleCheck } from './checks/tenants.ts';
export * from './report.ts';
export * from './usage.ts';
