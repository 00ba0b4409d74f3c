// SPDX-License-Identifier: MPL-2.0
import { ingressHostProblem, ingressRoutesOfJob, needsHostReservation } from '#ingress';
import { hasIngressService, ingressSettingsRow } from '#state';
import type { AdmissionRule } from '../rule.ts';

/** Maximum number of host names under other namespaces' hosts that are reported for one job. */
const maxReportedHosts = 10;

/**
 * Job admission rule: a confined job of the namespace `default`, which needs no reservations, may not publish a new
 * name below a host of another namespace, where it would share that site's cookies and reputation.
 */
export const claimedDomainRule: AdmissionRule = {
  name: 'claimed domain',
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    if (!job.ConfinedAs || needsHostReservation(job) || !hasIngressService(job)) return {};
    const { Namespace: namespace } = job;
    const settings = ingressSettingsRow(state).Settings;
    const isAllowed = (host: string, RequireReservation: boolean): boolean =>
      !ingressHostProblem(host, {
        namespace,
        holder: undefined,
        settings: { ...settings, RequireReservation },
      });
    const errors = [...new Set(ingressRoutesOfJob(job, settings).map(({ Host }) => Host))].flatMap((host) => {
      // Reservations and taken names are the ingress rule's to report.
      if (isAllowed(host, true) || !isAllowed(host, settings.RequireReservation)) return [];
      const labels = host.split('.');
      const [nearest] = labels
        .slice(0, -1)
        .flatMap((_, i) => state.get('ingressHosts', labels.slice(i).join('.')) ?? []);
      if (!nearest || nearest.Namespace === namespace || nearest.Name === host) return [];
      return `${host} is below ${nearest.Name}, which another namespace publishes: use another name, or an operator can assign it with "serai ingress reserve -namespace=${namespace} ${host}"`;
    });
    return { errors: errors.slice(0, maxReportedHosts), deniedBy: ['the host names of another namespace'] };
  },
};
