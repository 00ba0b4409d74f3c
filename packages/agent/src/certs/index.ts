// SPDX-License-Identifier: MPL-2.0
// An agent's own certificates: loading, joining, renewal and status. Must not know about the server's CA state.

export { AgentTls, noTls, type TlsOptions, tlsRules } from './agent-tls.ts';
export { AgentCertificate } from './manager/agent-certificate.ts';
export { certificatePaths } from './manager/certificate-files.ts';
export { type AgentPort, tlsReport } from './status/report.ts';
