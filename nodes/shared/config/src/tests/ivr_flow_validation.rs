//! Tests that invalid IVR flows and prompts are rejected with the line and the reason.

use super::check_text;

const CENTRE: &str = "kind: Queue\nname: sales\n---\nkind: Agent\nname: anna\nextension: 211\nqueues: [sales]\n---\nkind: Prompt\nname: hello\ntext: { en: Hello }\n---\n";

/// Returns the errors of a flow with these steps, or an empty string if the flow is valid.
fn flow_errors(steps: &str) -> String {
    let steps: String = steps.lines().map(|line| format!("  {line}\n")).collect();
    match check_text(&[], &format!("{CENTRE}kind: Flow\nname: f\nsteps:\n{steps}")) {
        Ok(_) => String::new(),
        Err(errors) => errors,
    }
}

#[test]
fn menu_that_disconnects_a_silent_caller_gets_a_warning() {
    let warnings = |steps: &str| -> Vec<String> {
        let text = format!(
            "--- {{ kind: Queue, name: q }}\n--- {{ kind: Flow, name: f, steps: [{steps}] }}"
        );
        let files = [api_types::v1::SourceFile { name: "f.yaml".to_owned(), text }];
        let plan = crate::check(&crate::DocumentStore::default(), u32::MAX, &files);
        plan.expect("the flow is valid").warnings.into_iter().map(|it| it.field).collect()
    };
    let menu = "ask: welcome, keys: { 1: { queue: q } }";
    assert_eq!(warnings(&format!("{{ {menu} }}")), ["steps[0]"]);
    assert_eq!(warnings(&format!("{{ say: welcome }}, {{ {menu} }}, hang-up")), ["steps[1]"]);
    for steps in [
        format!("{{ {menu}, otherwise: hang-up }}"),
        format!("{{ {menu} }}, {{ queue: q }}"),
        format!("{{ {menu} }}, {{ hang-up: goodbye }}"),
        "{ ask: welcome, csat: 5 }".to_owned(),
    ] {
        assert_eq!(warnings(&steps), [""; 0], "{steps}");
    }
}

#[test]
fn infinite_loops_and_invalid_steps_are_rejected() {
    for (steps, message) in [
        (
            "- { label: top, say: hello }\n- jump: top",
            "16: Flow f: steps[0]: the flow loops forever from this step",
        ),
        ("- hang-up\n- say: hello", "17: Flow f: steps[1]: the step is unreachable"),
        ("- jump: nowhere", "steps[0]: no step has the label \"nowhere\""),
        (
            "- { label: a, say: hello }\n- { label: a, say: hello }",
            "steps[1].label: the label \"a\" is already used by another step",
        ),
        ("- { say: hello, keys: { 1: { queue: sales } } }", "steps[0].keys: unknown field"),
        (
            "- { ask: hello }",
            "steps[0].keys: the IVR flow's `ask` step does not say which DTMF input to collect",
        ),
        ("- { ask: hello, csat: 2-10 }", "\"2-10\" is not a valid CSAT scale"),
        ("- { ask: hello, csat: 0-11 }", "\"0-11\" is not a valid CSAT scale"),
        ("- { ask: hello, keep: pin, digits: 6-4 }", "\"6-4\" is not a valid number of digits"),
        (
            "- { when: { waiting-over: 3 }, say: hello }",
            "steps[0].when: the condition checks a queue's calls or agents, but does not name the queue in `of`",
        ),
        ("- { set: { language: German } }", "\"German\" is not a language code"),
        (
            "- { set: { language: de } }\n- say: hello",
            "steps[1].say: prompt \"hello\" has no text or recording for the language de",
        ),
        ("- { say: { money: due }, otherwise: { jump: b } }", "no step has the label \"b\""),
        (
            "- { say: { money: due }, otherwise: { queue: nobody } }",
            "steps[0].otherwise.queue: queue \"nobody\" does not exist",
        ),
        ("- hang-up: adieu", "prompt \"adieu\" does not exist"),
        (
            "- message: { greeting: hello }",
            "steps[0].message: a voicemail needs a queue or an agent",
        ),
        (
            "- message: { queue: sales, agent: anna }",
            "steps[0].message: a voicemail cannot be for both",
        ),
        ("- message: { queue: buying }", "queue \"buying\" does not exist"),
        ("- robot: https://bot", "steps[0].robot: \"https://bot\" is not a valid WebSocket URL"),
        ("- robot: wss://", "steps[0].robot: \"wss://\" is not a valid WebSocket URL"),
        ("- robot: wss://me:secret@bot", "is not a valid WebSocket URL"),
        ("- robot: wss://bot:99999", "is not a valid WebSocket URL"),
        (
            "- { robot: wss://bot, otherwise: { queue: nobody } }",
            "steps[0].otherwise.queue: queue \"nobody\" does not exist",
        ),
        ("- { robot: wss://bot, intents: { a: { jump: b } } }", "no step has the label \"b\""),
        (
            "- { robot: wss://bot, send: { caller: pin }, keep: pin }",
            "steps[0].send.caller: this parameter is always sent to the voice bot",
        ),
        ("- { label: a, robot: wss://bot, otherwise: { jump: a } }", "the flow loops forever"),
    ] {
        assert!(flow_errors(steps).contains(message), "{steps}\n{}", flow_errors(steps));
    }
    for steps in [
        "- { label: top, wait: 10s }\n- say: hello\n- jump: top",
        "- number: \"+49171\"\n- hang-up: goodbye",
        "- message: { agent: anna, greeting: hello }\n- say: hello",
        "- { label: a, robot: \"ws://bot:8080/a\", intents: { a: { jump: a }, b: { queue: sales } } }\n- hang-up",
        "- { robot: wss://bot, keep: [name, order] }",
        // The flow continues after a full queue, an unanswered phone or a voicemail.
        "- queue: sales\n- voicemail: { queue: sales }",
        "- callback: sales\n- say: hello",
        "- { ask: hello, keys: { 1: hang-up }, otherwise: { queue: sales } }\n- say: hello",
        "- { ask: hello, keys: { 1: hang-up }, otherwise: { agent: anna } }\n- say: hello",
        "- { ask: hello, keys: { 1: { voicemail: { agent: anna } } }, otherwise: hang-up }\n- say: hello",
        "- { bot: wss://bot, otherwise: { queue: sales } }\n- say: hello",
        "- bot: wss://bot",
        "- { bot: wss://bot, intents: { stream-closed: { hang-up: goodbye } }, otherwise: { queue: sales } }",
        "- { when: { of: sales, waiting-over: 3 }, queue: sales }\n- say: [hello, { number: pin }]",
    ] {
        assert_eq!(flow_errors(steps), "", "{steps}");
    }
}

#[test]
fn invalid_http_lookup_is_rejected_with_a_reason() {
    let lookup_steps =
        |url: &str, more: &str| format!("- {{ look-up: \"{url}\", {more} }}\n- queue: sales");
    let good = "http://crm/{caller}";
    for (steps, message) in [
        (
            lookup_steps("crm/{caller}", "keep: { a: b }"),
            "steps[0].look-up: \"crm/{caller}\" is not a valid URL",
        ),
        (lookup_steps("ftp://crm/a", "keep: { a: b }"), "is not an HTTP or HTTPS URL"),
        (lookup_steps("http://crm/{caller", "keep: { a: b }"), "has a { without a closing }"),
        (
            lookup_steps("http://{shop}.example.net/", "keep: { a: b }"),
            "is not a valid URL: placeholders are not allowed in the host or port",
        ),
        (lookup_steps("http://me:secret@crm/", "keep: { a: b }"), "is a URL with credentials"),
        (lookup_steps(good, "within: 2s"), "steps[0].keep: an HTTP lookup needs keep"),
        (
            lookup_steps(good, "method: FETCH, keep: { a: b }"),
            "steps[0].method: unknown value \"FETCH\" (allowed: GET, POST, PUT)",
        ),
        (
            lookup_steps(good, "send: { a: b }, keep: { a: b }"),
            "steps[0].send: the field has no effect because a GET request has no body",
        ),
        (
            lookup_steps(good, "body: '{}', keep: { a: b }"),
            "steps[0].body: the field has no effect because a GET request has no body",
        ),
        (
            lookup_steps(good, "method: POST, body: '{}', send: { a: b }, keep: { a: b }"),
            "steps[0].send: the field has no effect because body defines",
        ),
        (
            lookup_steps(good, "method: POST, body: { a: b }, keep: { a: b }"),
            "steps[0].body: the body must be JSON text",
        ),
        (
            lookup_steps(good, "method: POST, body: '[{caller}]', keep: { a: b }"),
            "steps[0].body: the body is not valid JSON",
        ),
        (
            lookup_steps(
                good,
                "oauth: { token_url: 'http://id/', client: c, secret: s }, keep: { a: b }",
            ),
            "steps[0].oauth.token_url: \"http://id/\" must use HTTPS",
        ),
        (
            lookup_steps(good, "oauth: { token_url: 'https://id/', client: c }, keep: { a: b }"),
            "steps[0].oauth.secret: required field is missing",
        ),
        (
            lookup_steps(
                good,
                "oauth: { token_url: 'https://id/', client: c, secret: s }, \
                 headers: { authorization: a }, keep: { a: b }",
            ),
            "oauth cannot be combined with an Authorization header",
        ),
        (
            lookup_steps(good, "headers: { A b: c }, keep: { a: b }"),
            "\"A b\" is not an HTTP header",
        ),
        (
            lookup_steps(good, "headers: { Host: c }, keep: { a: b }"),
            "\"Host\" is not an HTTP header",
        ),
        (
            lookup_steps(good, "headers: { A: \"b\\nc\" }, keep: { a: b }"),
            "is not a valid HTTP header value",
        ),
        (
            lookup_steps(good, "headers: { A: { value: b } }, keep: { a: b }"),
            "headers.A.secret: required field is missing",
        ),
        (
            lookup_steps(good, "within: 11s, keep: { a: b }"),
            "steps[0].within: \"11s\" is not a valid timeout (allowed: 100ms to 10s)",
        ),
        (
            lookup_steps(good, "keep: { a: b..c }"),
            "steps[0].keep.a: \"b..c\" is not a valid JSON path",
        ),
        (lookup_steps(good, "keep: { caller: b }"), "cannot be stored under this variable name"),
        (
            lookup_steps(good, "keep: { a: b }, otherwise: { jump: nowhere }"),
            "steps[0]: no step has the label \"nowhere\"",
        ),
        (
            lookup_steps(good, "keep: { a: b }, otherwise: { queue: nowhere }"),
            "queue \"nowhere\" does not exist",
        ),
    ] {
        assert!(flow_errors(&steps).contains(message), "{steps}\n{}", flow_errors(&steps));
    }
    let good = lookup_steps(
        good,
        "method: post, send: { a: caller }, within: 500ms, keep: { a: b.0.c }, otherwise: { jump: end }",
    );
    assert_eq!(flow_errors(&format!("{good}\n- {{ label: end, say: hello }}")), "");
}

#[test]
fn secret_used_by_a_flow_is_reported_with_its_location() {
    let flow = "kind: Flow\nname: f\nsteps:\n  - look-up: http://crm/\n    keep: { a: b }\n    headers: { X: { secret: crm } }\n";
    let plan = check_text(&[], flow).expect("the configuration is valid");
    let message: Vec<_> = plan
        .secrets
        .iter()
        .map(|used| (used.name.as_str(), crate::format_error(&used.warning)))
        .collect();
    let line = "centre.yaml:6: Flow f: steps[0].headers.X: secret \"crm\" does not exist, so the HTTP lookup will fail unless every node has it in --secrets (allowed: a secret created with `cordctl secret set crm`)";
    assert_eq!(message, [("crm", line.to_owned())]);
}

#[test]
fn menu_key_that_hides_an_extension_is_rejected() {
    let menu = "- { ask: hello, extensions: 3, keys: { 2: { queue: sales } } }";
    let message = "steps[0].keys.2: 211 is an agent's extension that starts with this menu key, so callers could not dial it";
    assert!(flow_errors(menu).contains(message), "{}", flow_errors(menu));
    assert_eq!(flow_errors(&menu.replace("extensions: 3", "extensions: 4")), "");
    let flow = format!(
        "{}\n---\nkind: Flow\nname: f\nsteps: [{}]",
        CENTRE.trim_end_matches("---\n"),
        &menu[2..]
    );
    let known = check_text(&[], &flow.replace("extension: 211", "extension: 311"))
        .expect("the configuration is valid")
        .upserts;
    let errors = check_text(&known, "kind: Agent\nname: ben\nextension: 222")
        .expect_err("an extension that starts with a menu key is rejected");
    assert!(errors.contains("extension: \"222\" starts with a menu key of Flow f"), "{errors}");
}

/// Returns the warnings for `text` when it is applied after `stored`.
fn warnings(stored: &str, text: &str) -> String {
    let stored = check_text(&[], stored).expect("the stored configuration is valid").upserts;
    let plan = check_text(&stored, text).expect("the configuration is valid");
    plan.warnings.iter().map(crate::format_error).collect::<Vec<_>>().join("\n")
}

#[test]
fn extension_that_a_menu_cannot_reach_causes_a_warning() {
    let flow = |more: &str| {
        format!("kind: Flow\nname: f\nsteps: [{{ ask: welcome, extensions: 3, {more} }}]\n")
    };
    let (menu, survey) = (flow("keys: { 2: hang-up }, otherwise: hang-up"), flow("csat: 5"));
    for (flow, extension, at_flow, at_agent) in [
        (
            &menu,
            "21",
            "keys.2: 21 is an agent's extension that starts with",
            "a menu key of Flow f",
        ),
        (&menu, "4100", "extensions: 4100 is an agent's extension that has more", "is too long"),
        (&survey, "41", "csat: 41 is an agent's extension that starts with", "a CSAT score"),
    ] {
        let agent = format!("kind: Agent\nname: ben\nextension: {extension}\n");
        assert!(warnings(&agent, flow).contains(at_flow), "{}", warnings(&agent, flow));
        assert!(warnings(flow, &agent).contains(at_agent), "{}", warnings(flow, &agent));
        assert_eq!(warnings(flow, &format!("{agent}---\n{flow}")).lines().count(), 1);
    }
    assert_eq!(warnings(&menu, "kind: Agent\nname: ben\nextension: 41\n"), "");
}

#[test]
fn callback_from_a_queue_without_callbacks_causes_a_warning() {
    let (without, with) = ("kind: Queue\nname: q\n", "kind: Queue\nname: q\ncallback: true\n");
    let message =
        "callbacks are not enabled for queue \"q\", so a caller who requests one in Flow f";
    for step in [
        "{ callback: q }",
        "{ ask: welcome, keys: { 1: { callback: q } }, otherwise: hang-up }",
        "{ ask: welcome, csat: 5, otherwise: { callback: q } }",
        "{ bot: wss://bot, intents: { later: { callback: q } } }",
    ] {
        let flow = format!("kind: Flow\nname: f\nsteps: [{step}]\n");
        assert_eq!(warnings(with, &flow), "", "{step}");
        assert!(warnings(without, &flow).contains(message), "{step}");
        assert!(warnings(&format!("{with}---\n{flow}"), without).contains(message), "{step}");
    }
}

#[test]
fn new_star_codes_and_csat_scales_require_cluster_version_14() {
    for text in [
        "kind: Centre\nname: c\nblind_code: \"#1\"\n",
        "kind: Centre\nname: c\nconsult_code: \"##\"\n",
        "kind: Centre\nname: c\ncodes: { \"**\": pick-up }\n",
        "kind: Flow\nname: f\nsteps: [{ ask: welcome, csat: 10 }]\n",
        "kind: Flow\nname: f\nsteps: [{ ask: welcome, csat: 0-5 }]\n",
    ] {
        let check = |version| {
            crate::check(&crate::DocumentStore::default(), version, &[super::file("a.yaml", text)])
        };
        assert_eq!(check(14).err(), None, "{text}");
        let errors = check(13).expect_err("cluster version 13 rejects the document");
        assert!(errors[0].message.starts_with("requires cluster version 14"), "{errors:?}");
    }
}

#[test]
fn text_truncated_by_a_comment_is_rejected() {
    for (text, message) in [
        (
            "text: Press # to hear this again",
            "the text is cut off after \"Press\" because # starts a YAML comment (allowed: quoted text, as in text: \"Press # to hear this again\"",
        ),
        (
            "text:\n  en: Press 1 or # to go back",
            "allowed: quoted text, as in en: \"Press 1 or # to go back\"",
        ),
    ] {
        let errors = check_text(&[], &format!("kind: Prompt\nname: p\n{text}"))
            .expect_err("text truncated by a YAML comment is rejected");
        assert!(errors.contains(message), "{errors}");
    }
    for text in [
        "text: \"Press # now\"   # as people do",
        "text: Press 1\n# a comment",
        "text: >\n  Press # to\n  go on",
    ] {
        check_text(&[], &format!("kind: Prompt\nname: p\n{text}"))
            .unwrap_or_else(|errors| panic!("{errors}"));
    }
}

#[test]
fn flow_may_have_at_most_five_hundred_steps() {
    let prompts: String =
        (0..1_000).map(|n| format!("kind: Prompt\nname: p{n}\ntext: Number {n}.\n---\n")).collect();
    let steps: String = (0..500).map(|n| format!("  - {{ say: p{n} }}\n")).collect();
    let plan = check_text(&[], &format!("{prompts}kind: Flow\nname: f\nsteps:\n{steps}"))
        .expect("the configuration is valid");
    assert_eq!(plan.upserts.len(), 1_001);
    let errors =
        check_text(&[], &format!("{prompts}kind: Flow\nname: f\nsteps:\n{steps}  - hang-up\n"))
            .expect_err("a flow with 501 steps is rejected");
    assert!(
        errors
            .contains("steps: the list or mapping has too many entries: 501 (allowed: up to 500)"),
        "{errors}"
    );
}
