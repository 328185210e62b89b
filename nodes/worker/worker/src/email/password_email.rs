//! Composes invitations and password reset e-mails.

use lettre::{Address, Message, message::SinglePart};
use proto::v1::PasswordEmailTask;

use super::{
    translations::{Texts, fill},
    voicemail_email::common_headers,
};

/// Composes the e-mail as plain text, so that the link shows where it leads.
pub(super) fn compose(from: &Address, task: &PasswordEmailTask) -> Result<Message, String> {
    let (subject, body) = subject_and_body(task);
    let id = format!("<{:016x}.password@{}>", task.id, from.domain());
    let headers = common_headers(from, &task.to, subject.to_owned(), id)?;
    headers.singlepart(SinglePart::plain(body)).map_err(|error| error.to_string())
}

fn subject_and_body(task: &PasswordEmailTask) -> (&'static str, String) {
    let texts = Texts::of_emails(&task.language);
    let kind = if task.is_reset { "password_reset" } else { "invitation" };

    let user = task.user.clone().unwrap_or_default();
    let name = if user.title.is_empty() { &user.login } else { &user.title };
    let name: String = name.chars().filter(|letter| !letter.is_control()).collect();
    let paragraphs = [
        fill(texts.get(&["account", "greeting"]), &[("name", &name)]),
        texts.get(&[kind, "introduction"]).to_owned(),
        task.link.clone(),
        format!("{}: {}", texts.get(&["account", "username"]), user.login),
        format!("{}\r\n", texts.get(&[kind, "footer"])),
    ];
    (texts.get(&[kind, "subject"]), paragraphs.join("\r\n\r\n"))
}

#[cfg(test)]
mod tests {
    use proto::v1::PasswordLinkUser;

    use super::*;

    #[test]
    fn email_has_the_link_and_the_login_name_in_the_tenants_language() {
        let user = PasswordLinkUser { login: "anna@acme".into(), title: "Anna\r\nBerg".into() };
        let task = PasswordEmailTask {
            language: "de".into(),
            user: Some(user),
            link: "https://desk.example/#password=abc".into(),
            is_reset: true,
            ..PasswordEmailTask::default()
        };
        let (subject, body) = subject_and_body(&task);
        assert_eq!(subject, "Cordboard-Passwort zurücksetzen");
        assert!(body.starts_with("Guten Tag AnnaBerg,"), "{body}");
        assert!(body.lines().any(|line| line == task.link), "{body}");
        assert!(body.contains("Ihr Benutzername: anna@acme"), "{body}");
    }
}
