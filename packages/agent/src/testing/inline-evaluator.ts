// SPDX-License-Identifier: MPL-2.0
// Renders templates in the test's own process, without the time and memory limits of the real evaluator.

import { renderRequest, type TemplateEvaluator } from '#template';

export const inlineEvaluator: TemplateEvaluator = {
  render: async (request) => renderRequest(request, { sockaddr: () => '10.0.0.1' }),
};
