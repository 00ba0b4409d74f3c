// SPDX-License-Identifier: MPL-2.0
// Components that stream the logs of one or more tasks.

export { AgentLog } from './agent-log.tsx';
export { LastLines } from './last-lines.tsx';
export { LogMatches } from './log-matches.tsx';
export { LogViewer } from './log-viewer.tsx';
