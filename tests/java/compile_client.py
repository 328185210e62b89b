"""Generates a Java client from the OpenAPI document at a URL, and compiles it in the current folder."""

import subprocess
import sys
from pathlib import Path

JARS = ["jackson-core", "jackson-databind", "jackson-annotations", "jakarta-annotation-api", "httpmime", "httpcore"]
MODULE = "package {}; public class {} extends com.fasterxml.jackson.databind.module.SimpleModule {{}}"
CLASSES_MIN = 500


def main() -> None:
    """Fails if the generator or the compiler does."""
    generator = Path(sys.executable).with_name("openapi-generator-cli")
    options = ["--library=native", "--additional-properties=openApiNullable=false,useJakartaEe=true"]
    subprocess.run([generator, "generate", "-g", "java", "-i", sys.argv[1], "-o", "client", *options], check=True)

    # Debian lacks Jackson's module for java.time. Only these files use it, and they do not depend on the document.
    package = Path("client/src/main/java/org/openapitools/client")
    (package / "RFC3339InstantDeserializer.java").unlink()
    for name, owner in [
        ("RFC3339JavaTimeModule", "org.openapitools.client"),
        ("JavaTimeModule", "com.fasterxml.jackson.datatype.jsr310"),
    ]:
        (package / f"{name}.java").write_text(MODULE.format(owner, name))

    class_path = ":".join(f"/usr/share/java/{jar}.jar" for jar in JARS)
    subprocess.run(["javac", "-nowarn", "-d", "classes", "-cp", class_path, *package.rglob("*.java")], check=True)
    count = sum(1 for _ in Path("classes").rglob("*.class"))
    assert count >= CLASSES_MIN, f"only {count} classes were compiled"


if __name__ == "__main__":
    main()
