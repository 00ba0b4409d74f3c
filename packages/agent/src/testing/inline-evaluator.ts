// SPDX-License-Identifier: MPL-2.0
// A template evaluator for tests.

import { renderRequest, type TemplateEvaluator } from '#template';

/** Renders templates in the test's own process, without the time and memory limits of the real evaluator. */
export const inlineEvaluator: TemplateEvaluator = {
  render: async (request) => renderRequest(request, { sockaddr: () => '10.0.0.1' }),
};
