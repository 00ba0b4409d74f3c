// SPDX-License-Identifier: MPL-2.0
// UI strings of operations.

/** UI strings of the pages that list, follow and cancel operations. */
export const operationStrings = {
  operation: 'Operation',
  status: 'Status',
  startedBy: 'Started by',
  started: 'Started',
  ended: 'Ended',
  id: 'ID',
  servers: 'the servers',
  none: 'No operations',
  noneHint: 'Releases, backups and other long work of the servers appear here.',
  more: 'Show more',
  steps: 'Steps',
  log: 'Log',
  follow: 'Follow',
  stepStates: { done: 'Done', current: 'Running', stopped: 'Stopped', open: 'Not begun' },
  waitingFor: (what: string): string => `Waiting for ${what}`,
  undoing: 'Returning to the state before',
  notUndone: 'It could not be undone',
  bytes: (done: string, total: string): string => `${done} of ${total}`,
  cancel: 'Cancel operation',
  cancelTitle: (what: string): string => `Cancel the ${what}?`,
  cancelQueued: 'It has not begun, so nothing changes.',
  cancelRunning:
    'Its current step is interrupted, even a migration, and the servers return to the state before.',
  tooLate: 'It can no longer be canceled.',
  canceling: 'Canceling the operation',
} as const;
