// SPDX-License-Identifier: MPL-2.0
// Files of `volume create` and `volume register` for volumes of CSI plugins: HCL, or the API's JSON.

import {
  CSIMountOptions,
  CSITopology,
  CSITopologyRequest,
  CSIVolume,
  CSIVolumeCapability,
  list,
  make,
  map,
  ptr,
  str,
  struct,
} from '@serai/api';
import type { Random } from '#base';
import { looksLikeJson } from '#hcl';
import { type BlockSpec, blockSpec, many, one } from './decode/block-spec.ts';
import { Decoder } from './decode/decoder.ts';
import { fromHcl, fromJson, type SpecFileInput } from './spec-file.ts';
import { sizeOf } from './volume-file.ts';

/** As it is written: `required { topology { segments { … } } }`, and sizes as texts. */
const TopologyList = struct('TopologyList', { Topologies: list(CSITopology) });
const VolumeFile = struct('CsiVolumeFile', {
  Type: str,
  ID: str,
  Name: str,
  Namespace: str,
  PluginID: str,
  ExternalID: str,
  SnapshotID: str,
  CloneID: str,
  CapacityMin: str,
  CapacityMax: str,
  Capabilities: list(CSIVolumeCapability),
  MountOptions: ptr(CSIMountOptions),
  Topology: ptr(struct('TopologyRequest', { Required: ptr(TopologyList), Preferred: ptr(TopologyList) })),
  Secrets: map(str),
  Parameters: map(str),
  Context: map(str),
});

const topologySpec: BlockSpec = blockSpec(CSITopology, { maps: { segments: 'Segments' } });
const topologyListSpec: BlockSpec = blockSpec(TopologyList, {
  blocks: { topology: many('Topologies', () => topologySpec) },
});
const topologyRequestSpec: BlockSpec = blockSpec(
  struct('TopologyRequest', { Required: ptr(TopologyList), Preferred: ptr(TopologyList) }),
  {
    blocks: {
      required: one('Required', () => topologyListSpec),
      preferred: one('Preferred', () => topologyListSpec),
    },
  },
);
const capabilitySpec: BlockSpec = blockSpec(CSIVolumeCapability, {
  attributes: { access_mode: 'AccessMode', attachment_mode: 'AttachmentMode' },
});
const mountOptionsSpec: BlockSpec = blockSpec(CSIMountOptions, {
  attributes: { fs_type: 'FSType', mount_flags: 'MountFlags' },
});
const volumeSpec: BlockSpec = blockSpec(VolumeFile, {
  required: ['id', 'type', 'plugin_id'],
  attributes: {
    type: 'Type',
    id: 'ID',
    name: 'Name',
    namespace: 'Namespace',
    plugin_id: 'PluginID',
    external_id: 'ExternalID',
    snapshot_id: 'SnapshotID',
    clone_id: 'CloneID',
    capacity_min: 'CapacityMin',
    capacity_max: 'CapacityMax',
  },
  maps: { secrets: 'Secrets', parameters: 'Parameters', context: 'Context' },
  blocks: {
    capability: many('Capabilities', () => capabilitySpec),
    mount_options: one('MountOptions', () => mountOptionsSpec),
    topology_request: one('Topology', () => topologyRequestSpec),
  },
});

/** Whether a volume specification describes a CSI volume, judging by its content. */
export function isCsiVolumeFile(source: string): boolean {
  return (
    /^[ \t]*"?type"?\s*[=:]\s*"csi"/im.test(source) ||
    (looksLikeJson(source) && /"(ExternalID|RequestedCapacityMin|Volumes)"\s*:/.test(source))
  );
}

/** Parses a CSI volume specification in HCL or JSON. @throws AppError that lists each error with its position */
export function parseCsiVolume(input: SpecFileInput, random: Random): CSIVolume {
  const { source, filename } = input;
  if (input.json || (looksLikeJson(source) && /^\s*\{\s*"[A-Z]/.test(source)))
    return fromJson(CSIVolume, input, (value) => {
      const { Volumes } = value as { readonly Volumes?: readonly unknown[] };
      return Volumes?.[0] ?? value;
    });
  const file = fromHcl(VolumeFile, { input, random, keepsUnknown: true }, (root) =>
    new Decoder().body(root, volumeSpec),
  );
  return make(CSIVolume, {
    ID: file.ID,
    Name: file.Name,
    Namespace: file.Namespace,
    PluginID: file.PluginID,
    ExternalID: file.ExternalID,
    SnapshotID: file.SnapshotID,
    CloneID: file.CloneID,
    RequestedCapacityMin: sizeOf(filename, 'capacity_min', file.CapacityMin),
    RequestedCapacityMax: sizeOf(filename, 'capacity_max', file.CapacityMax),
    RequestedCapabilities: file.Capabilities,
    MountOptions: file.MountOptions,
    RequestedTopologies: file.Topology
      ? make(CSITopologyRequest, {
          Required: file.Topology.Required?.Topologies ?? null,
          Preferred: file.Topology.Preferred?.Topologies ?? null,
        })
      : null,
    Secrets: file.Secrets,
    Parameters: file.Parameters,
    Context: file.Context,
  });
}

const hcl = `# A volume of a CSI plugin: storage that a job can take along to another node.
#
# Let the plugin make it:          serai volume create volume.hcl
# Use one that the storage has:    serai volume register volume.hcl
# Jobs mount it with:              volume "data" { type = "csi"  source = "example" … }

type = "csi"
id   = "example"
name = "example"

# The id in the csi_plugin block of the plugin's job: "serai plugin status" lists them.
plugin_id = "csi-plugin"

# For register: the id that the storage has given it.
# external_id = "vol-23452345"

# For create: how large it has to be.
capacity_min = "10GiB"
capacity_max = "20GiB"

# For create: what is on it at first.
# snapshot_id = "snap-12345"
# clone_id    = "vol-12345"

# How jobs may use it; at least one.
capability {
  access_mode     = "single-node-writer"
  attachment_mode = "file-system"
}

mount_options {
  fs_type     = "ext4"
  mount_flags = ["noatime"]
}

# For plugins whose storage is not reached from everywhere.
# topology_request {
#   required {
#     topology {
#       segments {
#         rack = "R1"
#       }
#     }
#   }
# }

# Kept encrypted, and shown to nobody but the plugin.
# secrets {
#   key = "xyzzy"
# }

# For create: settings of the plugin.
# parameters {
#   type = "gp2"
# }

# For register: what the plugin wants to be told each time.
# context {
#   endpoint = "http://192.168.1.101:9425"
# }
`;

const json = `{
  "ID": "example",
  "Name": "example",
  "PluginID": "csi-plugin",
  "RequestedCapacityMin": 10737418240,
  "RequestedCapacityMax": 21474836480,
  "RequestedCapabilities": [
    {
      "AccessMode": "single-node-writer",
      "AttachmentMode": "file-system"
    }
  ],
  "MountOptions": {
    "FSType": "ext4",
    "MountFlags": ["noatime"]
  }
}
`;

/** The example CSI volume specification that `volume init -type=csi` writes. */
export const exampleCsiVolume = { hcl, json } as const;
