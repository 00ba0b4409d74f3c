// SPDX-License-Identifier: MPL-2.0
import type { Job } from '@serai/api';
import { parseIngressTags } from '#ingress';
import { checkMeshJob, meshServicesOf } from '#mesh';
import type { AdmissionRule } from '../rule.ts';

/** Job admission rule: rejects or warns about the parts of `connect` blocks that the service mesh does not implement. */
export const meshRule: AdmissionRule = {
  name: 'service mesh',
  skipForDerivedJobs: true,
  check: (job, { options }) => {
    const usesMesh = job.TaskGroups?.some((group) => meshServicesOf(group).length > 0);
    if (usesMesh && !options.catalog)
      return {
        errors: [
          'connect blocks need the built-in catalog, which is disabled on the servers; the mesh of an external Consul is not supported',
        ],
      };
    if (usesMesh && options.mesh?.enabled === false)
      return {
        errors: [
          'connect blocks need the service mesh, and the servers have catalog.connect.enabled = false',
        ],
      };
    return checkJob(job);
  },
};

function checkJob(job: Job): ReturnType<typeof checkMeshJob> {
  const { errors, warnings } = checkMeshJob(job);
  const misplaced = (job.TaskGroups ?? []).flatMap(meshServicesOf).flatMap(({ Name, Connect }) => {
    const { publication, errors: problems } = parseIngressTags(Connect?.SidecarService?.Tags ?? null);
    return publication || problems.length > 0
      ? [
          `service "${Name}": ingress tags have no effect in sidecar_service; move them to the service's own tags`,
        ]
      : [];
  });
  return { errors: [...errors, ...misplaced], warnings };
}
