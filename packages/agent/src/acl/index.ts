// SPDX-License-Identifier: MPL-2.0
// Access control: parses ACL policies, compiles them into capabilities, and makes and explains every authorization
// decision. Pure: must not know about stored tokens or requests.

export { describeAction, parseAction } from './action-text.ts';
export { permissionsOfAuditLine } from './audited-permissions.ts';
export { compileAcl, denyAll, managementAcl } from './compile/compile-acl.ts';
export type * from './contract.ts';
export * from './expectations/check.ts';
export { type ExpectationFile, parseExpectations } from './expectations/parse-expectations.ts';
export { generatePolicy, type UsedPermission } from './generate.ts';
export { type NameTemplate, parseNameTemplate } from './name-template.ts';
export { type PolicySource, parsePolicy } from './parse/parse-policy.ts';
export type * from './policy.ts';
export { type WorkloadClaims, workloadAcl } from './workload.ts';
