// SPDX-License-Identifier: MPL-2.0
// `npm run conformance csi`: runs the full suite with a minimal plugin, or with a driver whose volumes are node-local
// directories, such as the hostpath driver of kubernetes-csi. CSI_PROGRAM is the path of that driver's binary. Build it
// with `-ldflags '-X main.version=1'`: without a version, it never reports that it is ready.

import { csiSuite, smallPlugin } from './csi-suite.ts';

const { CSI_PROGRAM: program = '' } = process.env;

csiSuite(
  program === ''
    ? smallPlugin
    : {
        name: program,
        // Each node needs its own state directory, because the driver rejects a volume that another node has staged.
        command: (folder) =>
          `${program} --endpoint=$CSI_ENDPOINT --nodeid=\${node.unique.name} --statedir=${folder}/\${node.unique.name}`,
        reachesAll: false,
      },
);
