//! The golden script commands for speech recognition.
//!
//! - `speak c1.1` reports that the caller has begun to speak.
//! - `recognise c1.1 match intent=billing text=my_bill` reports a result. It also takes
//!   `alternative`, `digits`, `value`, `times` and `command`. Both commands use the current number unless
//!   `number` is given.
//! - `show speech c1` prints the call's utterances and variables.

use std::collections::BTreeMap;

use core_types::v1::command::Kind;
use core_types::v1::{RecognitionOutcome, RecognitionResult, ReportSpeech, SpeechCommand};

use super::{GoldenScriptRunner, parse_call, parse_leg};

impl GoldenScriptRunner {
    pub(super) fn report_speech(
        &mut self,
        leg: &str,
        outcome: Option<&str>,
        settings: &BTreeMap<&str, &str>,
    ) {
        let ((call, leg), owner_epoch) = (parse_leg(leg), self.owner_epoch(settings));
        let setting = |name: &str| settings.get(name).copied().unwrap_or_default().to_owned();
        let calls = &self.tenant.cx.calls;
        let current = calls.find(call).and_then(|key| calls[key].speech()).map(|it| it.number);
        let number = setting("number").parse().ok().or(current).unwrap_or_default();
        let result = outcome.map(|word| {
            let name = format!("RECOGNITION_OUTCOME_{}", word.to_uppercase().replace('-', "_"));
            let command = SpeechCommand::WORDS.iter().find(|it| it.word == setting("command"));
            RecognitionResult {
                outcome: RecognitionOutcome::from_str_name(&name).expect("a known outcome").into(),
                text: setting("text").replace('_', " "),
                intent: setting("intent"),
                alternative: setting("alternative"),
                digits: setting("digits"),
                value: setting("value").replace('_', " "),
                times: setting("times").split_terminator(',').map(str::to_owned).collect(),
                command: command.map_or(0, |it| it.value),
            }
        });
        self.send(Kind::ReportSpeech(ReportSpeech { call, leg, owner_epoch, number, result }));
    }

    pub(super) fn show_speech(&mut self, call: &str) {
        let progress = self.tenant.flow_progress(parse_call(call));
        for step in progress.steps {
            self.lines.push(format!("{} step {}: input {:?}", step.flow, step.step, step.pressed));
            for said in step.utterances {
                let kind = if said.is_confirmation { "confirmation" } else { "answer" };
                let line =
                    format!("- {kind} {:?}: {:?} {}", said.text, said.outcome(), said.intent);
                self.lines.push(line.trim_end().to_owned());
            }
        }
        self.lines
            .extend(progress.variables.iter().map(|it| format!("{} = {}", it.name, it.value)));
    }
}
