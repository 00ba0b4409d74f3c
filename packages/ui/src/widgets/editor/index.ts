// SPDX-License-Identifier: MPL-2.0
// The editor for job files and policies. Only pages that use it load it, because CodeMirror is as large as the rest of the UI.

export type { Diagnostic } from './diagnostics.ts';
export { Editor } from './editor.tsx';
