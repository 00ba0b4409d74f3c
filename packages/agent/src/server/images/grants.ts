// SPDX-License-Identifier: MPL-2.0
// Lets a node read pushed images before it has an allocation that uses them. Pure.

import { openOperations, type StateReader } from '#state';

/** The saved data of an operation that has a node pull pushed images of its namespace. */
export interface GrantsImages {
  readonly ImageGrant: { readonly NodeID: string; readonly ImageIDs: readonly string[] };
}

/** Returns the IDs of the images that a namespace's unfinished operations let a node read. */
export const grantedImageIds = (state: StateReader, namespace: string, nodeId: string): string[] =>
  openOperations(state).flatMap(({ Namespace, Data }) => {
    const { ImageGrant } = Data as Partial<GrantsImages>;
    return Namespace === namespace && ImageGrant?.NodeID === nodeId ? ImageGrant.ImageIDs : [];
  });
