// SPDX-License-Identifier: MPL-2.0
// What a kind of operation provides for the test that interrupts each of its steps.

import type { TestContext } from 'node:test';
import type { TestCluster, TestClusterOptions } from '#testing';

export interface OperationCase {
  readonly name: string;
  readonly kind: string;
  /** Starts a cluster with these dependencies, and brings it into the state before the operation. */
  readonly prepare: (
    t: TestContext,
    dependencies: NonNullable<TestClusterOptions['dependencies']>,
  ) => Promise<Prepared>;
}

export interface Prepared {
  readonly cluster: TestCluster;
  /** The token that cancels and resolves it, in a cluster with ACLs. */
  readonly token?: string;
  /** Starts the operation as a user would, and returns its ID. */
  readonly start: () => Promise<string>;
  /** Replaces the leader, if `cluster.restart` is not enough. */
  readonly restart?: () => Promise<void>;
  /** Asserts, from outside the operation, that it has had all of its effect or none. */
  readonly check: (expected: 'before' | 'after') => Promise<void> | void;
}
