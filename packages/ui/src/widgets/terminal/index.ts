// SPDX-License-Identifier: MPL-2.0
// The task terminal. Only pages that use it load it, because xterm.js is larger than the rest of the UI.

export { Terminal } from './terminal.tsx';
