// SPDX-License-Identifier: MPL-2.0
// Declares the permissions that API calls require, in terms of ACL policy capabilities. Must not know about tokens or
// how permissions are enforced.

export * from './access.ts';
export * from './requirement.ts';
