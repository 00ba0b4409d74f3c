// SPDX-License-Identifier: MPL-2.0
// Recognizes the errors of agents before 0.6.0, which send no reason code, and drop it from an error that they forward.

/** The text that identifies each reason. Those agents match it too, so the messages must keep it. */
export const legacyReasonTexts = {
  'audit-failed': /so this call was refused/,
  // Needs no code, since newer servers grant a move its images.
  'image-not-granted': /no deployment of the job is pulling images/,
  'ingress-node-excluded': /the node is not among those that "serai ingress configure -nodes" allows/,
  'join-token-invalid': /the join token is not valid/,
  'node-identity-in-use': /another agent runs with the identity of this node/,
  'sealing-key-external': /does not keep its sealing key in a file/,
  'server-silent': /the server gives no sign of life$/,
  'server-stopping': /this server is stopping/,
  unencodable: /: cannot encode /,
  'write-refused': /the write was refused, since state log|etcd takes no more writes/,
  'write-too-large': /more than one batch may hold/,
} as const;
