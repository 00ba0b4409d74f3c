// SPDX-License-Identifier: MPL-2.0
import { FileSystem_Logs, Logs_Search, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { jobLogs } from './job-logs.ts';
import { searchJobLogs } from './log-search.ts';

/** HTTP handlers for streaming and searching a job's logs. */
export const overviewHandlers: HandlersOf<typeof routes.overview> = {
  logs: (call) => jobLogs(call, FileSystem_Logs),
  searchLogs: (call) => searchJobLogs(call, Logs_Search),
};
