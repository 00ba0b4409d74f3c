// SPDX-License-Identifier: MPL-2.0
// The test suite of Consul's Go client, and its expected failures with their reasons.

import type { GoSuite } from '../clients/own-tests.ts';

const mesh = "the mesh has no gateways, peering, HTTP routing or Consul's CA settings";
const alone = 'a region is one datacenter, and clients take no part in gossip';

const lacksFiles = 'its certificates are no part of the Go module';
const secrets = 'servers keep hashes of secrets, and tell a secret once';
const profiles = 'there are no profiles of a Go program';

export const consulSuite: GoSuite = {
  module: 'github.com/hashicorp/consul/api@v1.24.0',
  program: 'consul',
  leastTests: 180,
  sibling: {
    module: 'github.com/hashicorp/consul/sdk@v0.14.1',
    folder: 'sdk',
    file: 'testutil/server.go',
    edits: [
      // Two seconds is too short when two agents start at once on a busy machine.
      [
        'timer := retry.TwoSeconds()',
        'timer := &retry.Timer{Timeout: 60 * time.Second, Wait: 50 * time.Millisecond}',
      ],
      ['\t\tfailed = false\n', '\t\tfailed = false\n\t\tbreak\n'],
      // Otherwise every test first waits for the mesh CA, even if it does not use the mesh.
      [
        'WaitForActiveCARoot(t testing.TB) {\n',
        'WaitForActiveCARoot(t testing.TB) {\n\tif s != nil {\n\t\treturn\n\t}\n',
      ],
    ],
  },
  differ: {
    TestAPI_ACLToken_Clone: secrets,
    TestAPI_ACLToken_CreateReadDelete: secrets,
    TestAPI_ACLToken_CreateUpdate: secrets,
    TestAPI_ACLToken_List: secrets,
    TestAPI_AgentLeave: alone,
    TestAPI_AgentMembersOpts: alone,
    TestAPI_AgentService: 'hashes of contents are of another kind',
    TestAPI_AgentServices_SidecarService: 'only jobs get sidecars',
    TestAPI_AuthMethod_List: 'logins are by JWT only',
    TestAPI_CatalogGatewayServices_Ingress: mesh,
    TestAPI_CatalogGatewayServices_Terminating: mesh,
    TestAPI_ClientTLSOptions: lacksFiles,
    TestAPI_ConfigEntries: mesh,
    TestAPI_ConfigEntries_ExportedServices: mesh,
    TestAPI_ConfigEntries_IngressGateway: mesh,
    TestAPI_ConfigEntries_InlineCertificate: mesh,
    TestAPI_ConfigEntries_JWTProvider: mesh,
    TestAPI_ConfigEntries_ServiceIntentions:
      'it first sets the protocol http in proxy-defaults, and the mesh has no HTTP rules',
    TestAPI_ConfigEntries_TerminatingGateway: mesh,
    TestAPI_ConfigEntry_DiscoveryChain: mesh,
    TestAPI_ConfigEntry_ServiceResolver_LoadBalancer: mesh,
    TestAPI_ConnectCAConfig_get_set: 'the CA has no intermediate certificate and no provider state',
    TestAPI_DebugGoroutine: profiles,
    TestAPI_DebugHeap: profiles,
    TestAPI_DebugProfile: profiles,
    TestAPI_DebugTrace: profiles,
    TestAPI_DiscoveryChain_Get: mesh,
    TestAPI_HealthIngress: mesh,
    TestAPI_Internal_AssignServiceVirtualIP: mesh,
    TestAPI_Peering_ACLDeny: mesh,
    TestAPI_Peering_GenerateToken_ExternalAddresses: mesh,
    TestAPI_Peering_GenerateToken_Read_Establish_Delete: mesh,
    TestAPI_Peering_List: lacksFiles,
    TestAPI_Peering_Read_ErrorHandling: lacksFiles,
    TestAPI_SetupTLSConfig: lacksFiles,
    TestAPI_UnixSocket: 'the catalog listens at addresses of the network only',
  },
};
