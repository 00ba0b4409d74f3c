// SPDX-License-Identifier: MPL-2.0
// Components that stream the logs of one or more tasks.

export { AgentLog } from './agent-log.tsx';
export { LastLines } from './last-lines.tsx';
export { LogBuffer } from './log-buffer.ts';
export { LogLines } from './log-lines.tsx';
export { LogViewer } from './log-viewer.tsx';
