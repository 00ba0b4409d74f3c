// SPDX-License-Identifier: MPL-2.0
// The client's name for a semaphore.

export { Semaphore as Slots } from '#base';
