// SPDX-License-Identifier: MPL-2.0
// Resource limits for policies. Work is counted in steps instead of time, so results do not depend on the host's speed.

/**
 * Maximum size in bytes of a Sentinel policy. Larger ones are rejected. Published policies have up to about 10,000
 * bytes.
 */
export const maxPolicyBytes = 256 * 1024;
/** Maximum nesting depth of brackets, blocks and operators in a Sentinel policy. Deeper policies are rejected. */
export const maxPolicyNesting = 200;
/**
 * Maximum number of steps in one Sentinel run, about 0.1 s of CPU time. A value, an operator, a collection element and
 * 16 characters each count as one. More are a runtime error.
 */
export const maxPolicySteps = 1_000_000;
/** Maximum nesting depth of function calls in a Sentinel run. Deeper calls are a runtime error. */
export const maxPolicyCalls = 500;
/**
 * Maximum nesting depth of Sentinel evaluation, including calls. Deeper evaluation is a runtime error, and so is
 * reaching the end of Node's stack, which can happen from about 1,000 levels.
 */
export const maxPolicyDepth = 2_000;
/** Maximum length in characters of a string that a Sentinel policy creates. Longer strings are a runtime error. */
export const maxPolicyText = 1024 * 1024;
/** Maximum number of characters that `print` may write in one Sentinel run. The rest is omitted. */
export const maxPolicyOutput = 64 * 1024;
