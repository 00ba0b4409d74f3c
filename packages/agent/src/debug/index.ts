// SPDX-License-Identifier: MPL-2.0
// Debug bundles: captures API responses, logs and profiles, redacts secrets, and writes the archive. Must not know about
// flags or terminals.

export { Bundle } from './bundle.ts';
export { Capture, type CaptureOptions, type Target } from './capture.ts';
export { Redactor } from './redact.ts';
export { writeArchive } from './tar.ts';
