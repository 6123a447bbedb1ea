/*
 * Renders a runbook as a Markdown page that an operator follows by hand.
 */
import { type Runbook, type Step, typedCommand } from "./runbook.ts";
import { clientUrl, installations, peerUrl, type Site, workstationVariables } from "./site.ts";

export function pageOf(runbook: Runbook, site: Site): string {
  const steps = runbook.steps(site).filter(({ isRehearsal }) => isRehearsal !== true);
  const roles = runbook.roles(site.size);
  const rows = site.machines
    .slice(0, roles.length)
    .map(
      (each, position) => `| ${each.name} | ${roles[position]} | ${clientUrl(site, each)} | ${peerUrl(site, each)} |`,
    );
  const paragraphs = [
    `# ${runbook.purpose}`,
    ["| name | role | client URL | peer URL |", "|---|---|---|---|", ...rows].join("\n"),
    ...prerequisites(site),
    ...steps.flatMap((step, position) => [`## ${position + 1}. ${step.title}`, ...paragraphsOf(step)]),
  ];
  return `${paragraphs.join("\n\n")}\n`;
}

function prerequisites(site: Site): string[] {
  const tools = installations[site.program].toolsNote;
  const exports = Object.entries(workstationVariables(site)).map(([name, value]) => `export ${name}=${value}`);
  return [
    `Each machine needs the programs of ${site.program} and their user (\`useradd --system ${site.user}\`). ${tools}`,
    'Type the commands into one bash on your workstation, unless a step names a machine. Stop at the first unexpected answer. In answers, "…" stands for any text.',
    ...(exports.length === 0 ? [] : ["Work in the directory of your certificates and keys:", block("bash", exports)]),
  ];
}

function paragraphsOf(step: Step): string[] {
  const { note, on, answer } = step;
  const command = typedCommand(step);
  const verb = step.fails === true ? "fails with" : "prints";
  const expectation = step.repeats === true ? `Repeat the command until it ${verb}:` : `The command ${verb}:`;
  return [
    ...(note === undefined ? [] : [note]),
    ...(on === undefined ? [] : [`As root on ${on.host}:`]),
    ...(command === undefined ? [] : [block("bash", [command])]),
    ...(step.saves === undefined ? [] : [`\`echo $${step.saves}\` prints one value.`]),
    ...(answer === undefined ? [] : [expectation, block("text", answer)]),
  ];
}

const block = (language: string, lines: readonly string[]): string => [`\`\`\`${language}`, ...lines, "```"].join("\n");
