// Runs the desk's browser phone as a test endpoint. It reports each state change and audio quality problem.
const [gateways, user, password, agent] = JSON.parse(decodeURIComponent(location.hash.slice(1)));
const { tell: report } = window;

const { Phone } = await import('/phone/phone.js');
const phone = new Phone({ agent, user, password, urls: gateways.split(',').map((gateway) => `ws://${gateway}`) });
let lastReported = '';
phone.addEventListener('change', () => {
  const { state, call } = phone;
  const current = JSON.stringify({ event: state, caller: call?.caller, answered: call?.answered, qualityProblem: call?.qualityProblem });
  if (current !== lastReported) report(JSON.parse(current));
  lastReported = current;
});
phone.start();

window.phone = {
  answer: () => phone.answer(),
  call: (number) => phone.dial(number),
  hangup: () => phone.hangUp(),
  take: () => phone.start({ take: true }),
};
