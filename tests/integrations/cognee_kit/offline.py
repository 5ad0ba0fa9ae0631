"""Settings that keep Cognee off the network and out of the home directory. They must precede its import."""

from importlib.util import find_spec
from pathlib import Path


def environment(folder):
    tokenizers = Path(find_spec("litellm").origin).parent / "litellm_core_utils/tokenizers"
    return {
        "TELEMETRY_DISABLED": "1",
        "RUNTIME__DLTHUB_TELEMETRY": "false",
        "HF_HUB_DISABLE_TELEMETRY": "1",
        "HF_HUB_OFFLINE": "1",
        "GLINER_AUTO_INSTALL": "false",
        "LITELLM_LOCAL_MODEL_COST_MAP": "True",
        "TIKTOKEN_CACHE_DIR": str(tokenizers),
        "PYTHON_DOTENV_DISABLED": "1",
        "COGNEE_SKIP_CONNECTION_TEST": "true",
        "COGNEE_SKIP_PREFLIGHT": "1",
        "LLM_API_KEY": "scripted",
        "EMBEDDING_PROVIDER": "openai",
        "EMBEDDING_MODEL": "openai/text-embedding-3-small",
        "EMBEDDING_DIMENSIONS": "256",
        "VECTOR_DB_SUBPROCESS_ENABLED": "false",  # saves starting a process per dataset
        "LOG_LEVEL": "ERROR",
        "HOME": str(folder),
        "USERPROFILE": str(folder),
        "COGNEE_LOGS_DIR": str(Path(folder, "logs")),
        **{f"{name.upper()}_ROOT_DIRECTORY": str(Path(folder, name)) for name in ("data", "system", "cache")},
    }
